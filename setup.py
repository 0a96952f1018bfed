"""Optional compiled kernels, and copies of files that the library needs wherever it is; all else is in pyproject.toml.

``SUPCORE_BUILD_EXTENSION=1 pip install --no-build-isolation .`` compiles the kernels for CPUs into the package, and
those for NVIDIA GPUs where PyTorch sees one or ``FORCE_CUDA=1`` asks for them.
"""

import os
import platform
import runpy
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from setuptools import Extension, setup
from setuptools.command.build_py import build_py

# What the workflow, the commands and `load_pretrained` need beside the package; supcore/utils/files/package_files.py
# finds it.
SHIPPED = (
    "Snakefile",
    "config",
    "envs/jobs.yaml",
    "envs/planning.yaml",
    "examples",
    "profiles",
    "reference_results",
    "report",
    "resources",
    "rules",
    "workflow",
    "workflow_scripts",
)


def shipped_files() -> Iterator[str]:
    """The files that are shipped, without what editors and Python leave beside them."""
    for place in map(Path, SHIPPED):
        for file in sorted(place.rglob("*")) if place.is_dir() else [place]:
            is_left_over = any(name.startswith((".", "__pycache__")) for name in file.parts)
            is_record = file.match("run/tables/.*.json")  # of a stored result
            if file.is_file() and (is_record or not is_left_over):
                yield str(file)


class BuildWithFiles(build_py):
    """Copies the shipped files into the package of a wheel; an editable installation finds them in the clone."""

    def run(self) -> None:
        """Build the package, then add the files."""
        super().run()
        if self.editable_mode:
            return
        copies = Path(self.build_lib, "supcore/shipped_files")
        shutil.rmtree(copies, ignore_errors=True)  # of an earlier build
        for file in shipped_files():
            (copies / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(file, copies / file)

    def get_source_files(self) -> list[str]:
        """What the source distribution holds, from which the same wheel can be built."""
        return [*super().get_source_files(), *shipped_files()]


def extension_arguments() -> dict[str, Any]:
    """Arguments of ``setup`` that add the extensions; none by default."""
    if os.environ.get("SUPCORE_BUILD_EXTENSION") != "1":
        return {"cmdclass": {"build_py": BuildWithFiles}}
    import torch
    from torch.utils import cpp_extension

    folder = "supcore/ops/csrc"
    openmp = ["-fopenmp"] if sys.platform == "linux" else []
    extensions = [
        cpp_extension.CppExtension(
            "supcore.ops._deform_conv_cpp",
            [f"{folder}/deform_conv_cpu.cpp"],
            extra_compile_args=["-O3", "-fno-trapping-math", *openmp],
            extra_link_args=openmp,
        )
    ]
    if sys.platform == "linux":
        toolchain = runpy.run_path("supcore/ops/toolchain.py")  # the package cannot be imported yet
        for name in {"x86_64": ("avx2", "avx512"), "aarch64": ("neon",)}.get(platform.machine(), ()):
            arguments = [*toolchain["CONVOLUTION_OPTIONS"], *toolchain["INSTRUCTION_SETS"][name]]
            source = f"{folder}/convolution/convolution.cpp"
            module = f"supcore.ops._convolution_{name}"
            extensions.append(Extension(module, [source], extra_compile_args=arguments, extra_link_args=openmp))
    if os.environ.get("FORCE_CUDA") == "1" or torch.cuda.is_available():
        extensions.append(
            cpp_extension.CUDAExtension(
                "supcore.ops._deform_conv_cuda",
                [f"{folder}/deform_conv.cu"],
                extra_compile_args={"cxx": ["-O3"], "nvcc": ["-O3"]},
            )
        )
    return {
        "ext_modules": extensions,
        "cmdclass": {"build_py": BuildWithFiles, "build_ext": cpp_extension.BuildExtension},
    }


setup(**extension_arguments())
