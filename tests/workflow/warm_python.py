"""An interpreter for scripts that has imported PyTorch, supcore and the other libraries already.

Most jobs in the tests compute for a fraction of a second, after three seconds of imports. With this interpreter, a job
is a fork of a server, with the arguments, folder, environment and streams that Snakemake gave it.

The wheel, conda, SLURM and the interrupted runs use the real interpreter. `test_wheel.py` makes the whole smoke run
with it, and compares the bytes.
"""

import json
import os
import socket
import sys
from pathlib import Path

LIBRARIES = (
    "torch", "torch._dynamo", "torchvision", "safetensors.torch", "cv2", "pandas", "scipy.ndimage", "scipy.stats",
    "seaborn", "pydantic.dataclasses", "pydantic.type_adapter", "yaml", "snakemake.iocontainers", "snakemake.logging",
    "snakemake.io", "tabulate", "matplotlib.backends.backend_agg", "matplotlib.backends.backend_pdf",
    "fontTools.subset",
)  # fmt: skip
# Of supcore, with all their modules.
PACKAGES = (
    "attack", "corruptions", "data", "evaluation", "networks.fast", "networks.layers", "reporting", "studies",
    "training", "workflow.jobs",
)  # fmt: skip
INTERPRETER = """#!/bin/sh
case "$1" in *.py) exec {python} -IS {file} run {address} "$@";; esac
exec {python} "$@"
"""


def start(repository, program):
    """Start a server with the package of a repository, and write the program to use in place of Python.

    The server ends with this process, and then removes the folder of the program.
    """
    import shlex
    import subprocess

    address = str(program.with_name("socket"))
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(address)
        listener.listen()  # jobs wait here until the server has imported everything
        lifeline, _ = os.pipe()
        command = [sys.executable, "-P", __file__, "serve", str(listener.fileno())]
        environment = os.environ | {"OMP_NUM_THREADS": "1", "OMP_WAIT_POLICY": "PASSIVE", "PYTHONPATH": repository}
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        start.server = subprocess.Popen(command, stdin=lifeline, pass_fds=[listener.fileno()], env=environment, **quiet)

    names = {"python": sys.executable, "file": __file__, "address": address}
    program.write_text(INTERPRETER.format_map({key: shlex.quote(value) for key, value in names.items()}))
    program.chmod(0o755)


def run(address, *arguments):
    """Have the server run a script as this process would. Returns its exit status."""
    with socket.socket(socket.AF_UNIX) as server:
        server.connect(address)
        socket.send_fds(server, [b"."], [0, 1, 2])
        server.sendall(json.dumps([arguments, str(Path.cwd()), dict(os.environ)]).encode())
        server.shutdown(socket.SHUT_WR)
        return int(server.recv(16) or 1)


def serve(descriptor):
    """Import the libraries, and fork for every request. Only the fork returns, with the arguments of its script."""
    import gc
    import inspect
    import pkgutil
    import select
    import shutil
    import signal
    import weakref
    from importlib import import_module

    gc.disable()
    for name in LIBRARIES:
        import_module(name)
    for name in PACKAGES:
        package = import_module(f"supcore.{name}")
        for module in pkgutil.iter_modules(package.__path__, f"{package.__name__}."):
            import_module(module.name)
    import_module("supcore.data.synthetic.surfaces").texture_bank()  # which takes a second
    inspect.getmodule(inspect.currentframe())  # fills a cache, which takes long when an operator is registered
    for finalizer in weakref.finalize._registry:  # or every job would take PyTorch's operators apart
        finalizer.atexit = False
    gc.freeze()
    gc.enable()

    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    with socket.socket(fileno=int(descriptor)) as listener:
        while True:
            ready, _, _ = select.select([listener, 0], [], [])
            if 0 in ready:  # the process of the tests has ended
                shutil.rmtree(Path(listener.getsockname()).parent)
                os._exit(0)
            client, _ = listener.accept()
            if os.fork() == 0:
                break
            client.close()

    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    _, streams, _, _ = socket.recv_fds(client, 1, 3)
    arguments, folder, environment = json.load(client.makefile())
    job = os.fork()
    if job:
        _, status = os.waitpid(job, 0)
        client.sendall(str(os.waitstatus_to_exitcode(status)).encode())
        os._exit(0)

    client.close()
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    return arguments


def execute(arguments):
    """Run a script as `python SCRIPT` does, and end this process without taking the libraries apart."""
    import atexit
    import runpy
    import traceback

    import numpy as np

    np.random.seed()  # noqa: NPY002, or all forks would draw the same unseeded numbers
    sys.argv = arguments
    sys.path[:0] = [str(Path(arguments[0]).parent), *filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))]
    status = 0
    try:
        runpy.run_path(arguments[0], run_name="__main__")
    except SystemExit as end:
        status = end.code or 0
    except BaseException:
        status = traceback.format_exc()
    if not isinstance(status, int):
        print(status, file=sys.stderr)
        status = 1
    atexit._run_exitfuncs()
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(status)


if __name__ == "__main__":
    if sys.argv[1] == "run":
        sys.exit(run(*sys.argv[2:]))
    execute(serve(sys.argv[2]))
