"""The kinds of steps. Importing a module registers its steps."""
from steps import data, disks, failures, harm, nodes, releases, removal, rollbacks, sabotage, sandboxes, services, sources, standby, variables
from steps.kind import KINDS

__all__ = ["KINDS", "data", "disks", "failures", "harm", "nodes", "releases", "removal", "rollbacks", "sabotage", "sandboxes",
           "services", "sources", "standby", "variables"]
