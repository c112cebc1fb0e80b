# shellcheck shell=bash
# What `run` and `unseen/run` share. It takes SQUALL, FOLDER and ROW from the arguments, and leaves the sweep's options.
# shellcheck disable=SC2034,SC2154 # The caller sets `all_rows`, and uses `here` and `squall`.

fail() {
    echo "$*" >&2
    exit 2
}

need() {
    command -v "$1" >/dev/null || fail "there is no $1: install $2"
}

[[ $# -ge 3 ]] || fail "usage: $0 SQUALL FOLDER ROW [SWEEP OPTION...]"
here=$(realpath "$(dirname "$0")")
squall=$(realpath "$1")
folder=$(realpath -m "$2")
row=$3
shift 3
[[ $row != *' '* && " ${all_rows[*]} " == *" $row "* ]] || fail "there is no row $row. There are: ${all_rows[*]}"

# Usage: need_debian PACKAGE FILE
need_debian() {
    [[ -e $2 ]] || fail "there is no $2: install Debian's package $1"
}

need_module() {
    need_debian "python3-$1" "/usr/lib/python3/dist-packages/$1"
}

# Usage: use_debian PACKAGE VERSION PROGRAM
use_debian() {
    local installed
    need_debian "$1" "$3"
    installed=$(dpkg-query --show --showformat '${source:Upstream-Version}' "$1")
    [[ $installed == "$2" ]] || fail "$row needs $1 $2, as in Debian 12, and not $installed"
    PATH=$(dirname "$3"):$PATH
}

# Usage: use_conda PACKAGE VERSION PROGRAM [ITS FOLDER]
use_conda() {
    local prefix=$folder/$1-$2
    local programs=$prefix/${4:-bin}
    if [[ ! -x $programs/$3 ]]; then
        need micromamba "it, to get conda-forge's package $1"
        micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge "$1==$2" >&2 ||
            fail "cannot install conda-forge's package $1 $2"
    fi
    PATH=$programs:$PATH
}

need_debian python3 /usr/bin/python3
