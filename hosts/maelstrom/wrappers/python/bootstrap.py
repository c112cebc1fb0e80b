"""The argument of `python -c`: loads the wrapper from the environment. Any version of Python must parse this file."""

import sys

if sys.hexversion < 0x03080000:
    sys.exit("Squall needs Python 3.8 or later, and this is " + sys.version.split()[0])

# `-c` puts the current folder first, where a file of the user could hide a module that the wrapper needs.
if sys.path[0] == "":
    del sys.path[0]
loaded_at_start = set(sys.modules)

package = sys.modules["_squall"] = type(sys)("_squall")
for name, source in __import__("json").loads(__import__("os").environ.pop("SQUALL_WRAPPER")):
    module = sys.modules["_squall." + name] = type(sys)("_squall." + name)
    module.__package__ = "_squall"
    setattr(package, name, module)
    exec(compile(source, "<squall:" + name + ">", "exec"), vars(module))
# The last module takes charge.
module.serve(loaded_at_start)
