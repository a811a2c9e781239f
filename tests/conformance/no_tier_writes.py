"""A pytest plugin for ceph/s3-tests that deselects the cases that upload or copy directly into a tier.

The suite repeats three tests for each pair of storage classes. In Firn only lifecycle rules move objects to a tier.
"""


def writes_to_tier(item):
    parameters = item.callspec.params if hasattr(item, "callspec") else {}
    written = ["source_storage_class"] + ([] if "lifecycle" in item.name else ["dest_storage_class"])
    return any(parameters.get(name, "STANDARD") != "STANDARD" for name in written)


def pytest_collection_modifyitems(config, items):
    config.hook.pytest_deselected(items=[item for item in items if writes_to_tier(item)])
    items[:] = [item for item in items if not writes_to_tier(item)]
