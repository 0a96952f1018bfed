# The whole workflow as an image. From the repository: docker build --tag sup --file envs/Dockerfile .
# Then: docker run --rm --volume "$PWD/results:/sup/results" sup --cores all
# The newest 3.14 and the newest packages of Debian; for the same image again, BASE is python:3.14-slim@sha256:…, its digest.
ARG BASE=python:3.14-slim
FROM $BASE
RUN apt-get update && apt-get install --yes --no-install-recommends g++ git && rm -rf /var/lib/apt/lists/*
COPY envs/build.lock envs/requirements.lock /sup/envs/
RUN pip install --no-cache-dir --require-hashes --requirement /sup/envs/build.lock \
    && pip install --no-cache-dir --require-hashes --no-build-isolation --requirement /sup/envs/requirements.lock
COPY . /sup
WORKDIR /sup
RUN pip install --no-cache-dir --no-deps --no-build-isolation --editable .
ENTRYPOINT ["snakemake"]
