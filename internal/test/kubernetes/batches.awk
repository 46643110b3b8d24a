# Reads the sorted lines "TIME POD TOKEN" of the workers' batches. Fails if no batch ran for more than limit seconds,
# if a fencing token fell, or if two pods had the same one.
{
	split($1, clock, /[T:Z]/)
	now = clock[2] * 3600 + clock[3] * 60 + clock[4]
	if (NR > 1) {
		pause = (now - before + 86400) % 86400
		if (pause > longest) longest = pause
		if ($3 < token || $3 == token && $2 != pod) overlaps++
	}
	before = now
	pod = $2
	token = $3
}
END {
	printf "    longest pause %.1f s (limit %d s), %d overlaps\n", longest, limit, overlaps
	exit (NR < 2 || longest > limit || overlaps > 0)
}
