"""The kinds of steps. Importing a module registers its steps."""
from steps import data, failures, harm, nodes, releases, rollbacks, sabotage, sandboxes, services, sources, standby, variables
from steps.kind import KINDS

__all__ = ["KINDS", "data", "failures", "harm", "nodes", "releases", "rollbacks", "sabotage", "sandboxes", "services", "sources", "standby", "variables"]
