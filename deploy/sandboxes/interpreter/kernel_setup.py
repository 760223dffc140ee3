"""Each Python kernel runs this file when it starts. It shares the namespace of the user's code, and leaves nothing in it."""


def set_up_kernel() -> None:
    import builtins
    import json
    import os
    import random
    from typing import Any

    shell = vars(builtins)["get_ipython"]()
    replaced: dict[str, str | None] = {}
    is_first_call = True

    def prepare_call(lasting: dict[str, str], temporary: dict[str, str]) -> None:
        nonlocal is_first_call
        if is_first_call:  # all sandboxes of a template would get the same numbers
            random.seed()
        is_first_call = False

        for name, before in replaced.items():
            if before is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = before
        os.environ.update(lasting)
        replaced.clear()
        replaced.update({name: os.environ.get(name) for name in temporary})
        os.environ.update(temporary)

    def as_json(value: object) -> dict[str, Any]:
        try:
            return {"application/json": json.loads(json.dumps(value, allow_nan=False))}
        except (TypeError, ValueError, RecursionError):
            return {}

    def as_columns(frame: Any) -> dict[str, Any]:
        table = json.loads(frame.to_json(orient="split", date_format="iso", default_handler=str, double_precision=15))
        return {"e2b/data": {str(name): [row[i] for row in table["data"]] for i, name in enumerate(frame.columns)}}

    formatter = shell.display_formatter.mimebundle_formatter
    formatter.for_type(list, as_json)
    formatter.for_type(dict, as_json)
    for module in ("pandas", "pandas.core.frame"):
        formatter.for_type_by_name(module, "DataFrame", as_columns)
    shell.prepare_call = prepare_call


set_up_kernel()
del set_up_kernel
