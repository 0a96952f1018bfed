# Accept a target under results/ even if this configuration writes it to another folder. These rules must be defined
# after all others, because they depend on which files the other rules produce.

from supcore.workflow.launch.targets import find_targets

TARGETS_ELSEWHERE = find_targets(
    CALL.arguments, folders=(RESULTS, SHARED), is_made=CALL.has_rule_for
)

for asked, place in TARGETS_ELSEWHERE.items():

    rule:
        name:
            asked
        input:
            place,
        message:
            f"{asked} is located at {place} in this configuration"
