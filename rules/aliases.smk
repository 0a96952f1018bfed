# Accept the main results as targets under results/, even if this configuration writes them to another folder.

ALIASED = [
    *EVERYTHING,
    *expand("<results>/tables/{name}.csv", name=["transfer", "cost", "contrasts"]),
    "<results>/bundle.zip",
    *records_of("transfer"),
    *files(SUP, PLAN.all_sups),
    *(
        f"<shared>/weights/{name}/{weights}.safetensors"
        for name, weights in PLAN.used_weights
    ),
]

for path in dict.fromkeys(ALIASED if CALL.is_main else []):
    asked = path.replace("<results>", "results").replace("<shared>", "results")
    # With the prefix of a module, `results/` may belong to another workflow.
    if CALL.place(path) == asked or CALL.place(asked) != asked:
        continue

    rule:
        name:
            asked
        input:
            stamped(result=path),
        message:
            f"{asked} is located at {CALL.place(path)} in this configuration"
