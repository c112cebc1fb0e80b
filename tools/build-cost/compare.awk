# Compares the counts in the second file with the baseline in the first. `check` describes both.
BEGIN { FS = "\t" }

FNR == 1 { compiler[++file] = substr($0, 3); next }
file == 1 { before[$1 " (" $2 ")"] = $3; total_before[$2] += $3 }
file == 2 { now[$1 " (" $2 ")"] = $3; total_now[$2] += $3 }

END {
    split("optimised unoptimised", kinds, " ")
    for (i = 1; i <= 2; i++) {
        kind = kinds[i]
        printf "%-12s %8d lines of IR, baseline %8d\n", kind, total_now[kind], total_before[kind]
        if (total_now[kind] == 0) {
            print "error: no " kind " crate was counted: does Cargo still pass the options that `rustc` looks for?"
            exit 1
        }
        if (total_now[kind] * 100 > total_before[kind] * (100 + growth_max)) has_grown = 1
    }
    if (compiler[1] != compiler[2]) {
        print "NOT COMPARED: the baseline is of " compiler[1] ", and this is " compiler[2]
        exit 0
    }
    if (!has_grown) exit 0
    print "error: the first build of a new crate has grown by more than " growth_max " %. These grew:"
    fflush()
    largest_first = "sort -rn | head -n 10"
    for (name in now) {
        if (now[name] > before[name]) printf "%10d more lines in %s\n", now[name] - before[name], name | largest_first
    }
    close(largest_first)
    print "Move what no run executes to an unoptimised crate, or list a new dependency in the template's profile.toml."
    print "If the growth is intended, run `make build-cost UPDATE=1`."
    exit 1
}
