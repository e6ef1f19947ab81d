# Condenses the goroutine dump of a test binary that has timed out: the stack of each running test, and then the places
# where other goroutines have waited for minutes.
BEGIN { RS = ""; FS = "\n" }

# stack returns the innermost positions of a goroutine in Wasmill and in Raft, up to a number.
function stack(most,    i, n, parts, text) {
    for (i = 2; i <= NF && most > 0 && $i !~ /^created by /; i++) {
        if ($i ~ /^\t.*(wasmill|hashicorp)\/.*\.go:[0-9]+/) {
            sub(/ \+0x.*/, "", $i)
            n = split($i, parts, "/")
            text = text " " parts[n - 1] "/" parts[n]
            most--
        }
    }
    return text
}

$1 !~ /^goroutine [0-9]+ .*:$/ || /\ntesting\.\(\*T\)\.(Run|Parallel)\(/ { next }
/\ntesting\.tRunner\(/ { if (!seen[at = stack(20)]++) print "hung at" at; next }
$1 ~ / minutes/ && (at = stack(2)) != "" && !seen[at]++ { waiting = waiting at ";" }
END { if (waiting != "") print "waiting at" waiting }
