"""Store students of config/distilled.yaml in resources/distilled_weights, packed into 8 bits.

It prints the hashes of the tensors, which belong into config/weights.yaml.
"""

import argparse
from pathlib import Path

from supcore.networks.loading.distilled import _pack, _tensors_hash
from supcore.utils.files import sha256
from supcore.utils.files.tensors import read_tensors

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("students", nargs="*", type=Path)
    parser.add_argument("--teacher", default="results/weights/psmnet/teacher.safetensors")
    arguments = parser.parse_args()
    teacher, _ = read_tensors(arguments.teacher)
    print("teacher", _tensors_hash(teacher))
    for file in arguments.students:
        student, header = read_tensors(file)
        packed = Path(f"resources/distilled_weights/{header['architecture']}.safetensors")
        print(packed, _pack(student, teacher, packed, header | {"before_rounding": sha256(file)}))
