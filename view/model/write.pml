/*
 * Messages that leave during a write: the rule of internal/core/gate.go. lease.pml assumes what ./check shows here:
 *
 *   G1  Members are told of only one view with a number.
 *   G2  No majority confirms a coordinator after a later one has granted a lease.
 *
 * Bounds. There are three voters, or one with SOLE. There are TERMS terms and one entry, which is one of two views.
 * Crashes and writes have no bound.
 *
 * Abstractions:
 * - A message is a step in which the receiver reads the sender's state: the file if the message waits for its write,
 *   and the memory if it passes. It may be lost or repeated, and is late only until that state changes.
 * - A write takes effect in one step, at any time or never. All other steps go on meanwhile, so it can stall. A crash
 *   before that step leaves the old file, and one after it the new file. So does a failure, which loses the messages.
 * - A new coordinator gives the entry its own term, which stands for the empty entry that Raft appends.
 * - A voter counts its own vote and entry before they are stored, which is the worst case.
 *
 * Left out, and checked by the simulator: changes of the voter set, epochs, raised tokens, and all liveness.
 */

hidden byte SOLE;
hidden byte EARLY_REQUEST, EARLY_VOTE, EARLY_ENTRY, EARLY_ACK, EARLY_ANSWER; /* breaks: that message passes */
hidden byte BUSY_GRANT;                                                      /* witness */
hidden byte G1, G2, Unseen;
hidden byte heard; /* scratch within one step */

#define setting(x) c_code { x = getenv(#x) ? atoi(getenv(#x)) : 0; }

typedef Stored {
	byte term;
	byte vote;  /* 1 + the voter, or 0 */
	byte entry; /* its term, or 0 */
	byte view   /* in the entry */
}

Stored memory[3], file[3];
mtype = { Candidate, Elected, Committed }
mtype role[3]; /* 0: a follower */
byte told;     /* the view that members have learned */
byte granted;  /* the highest term with a grant */

#define M memory[v]
#define F file[v]
#define sent(p, field, early) (early -> memory[p].field : file[p].field)
#define leads(p)   (role[p] == Elected || role[p] == Committed)
#define writing(p) (memory[p].term != file[p].term || memory[p].vote != file[p].vote || memory[p].entry != file[p].entry)

/* The rule for a coordinator's heartbeats and answers. */
#define backed (EARLY_ANSWER || F.term == M.term && (role[v] != Committed || F.entry == M.entry))

inline copy(to, from) { to.term = from.term; to.vote = from.vote; to.entry = from.entry; to.view = from.view }

inline follow(who, newer) {
	if
	:: newer > memory[who].term -> memory[who].term = newer; memory[who].vote = 0
	:: else
	fi;
	role[who] = 0
}

inline grant() {
	G2 = M.term >= granted;
	assert(G2);
	granted = M.term
}

/* The steps of voter v with voter p. */

#define asked sent(p, term, EARLY_REQUEST)
inline giveVote(p) {
	!SOLE && sent(p, vote, EARLY_REQUEST) == p + 1 && sent(p, entry, EARLY_REQUEST) >= M.entry &&
	(asked > M.term || asked == M.term && M.vote == 0) ->
	heard = asked;
	follow(v, heard);
	M.vote = p + 1
}

inline win(p) {
	role[v] == Candidate && (SOLE || sent(p, term, EARLY_VOTE) == M.term && sent(p, vote, EARLY_VOTE) == v + 1) ->
	role[v] = Elected
}

inline propose(x) {
	role[v] == Elected && M.entry < M.term ->
	M.view = (M.entry > 0 -> M.view : x);
	M.entry = M.term
}

/* An entry may come from any voter that has it, which stands for a late message of its coordinator. */
#define early   (EARLY_ENTRY && leads(p))
#define offered sent(p, entry, early)
inline append(p) {
	offered >= M.term && offered > M.entry ->
	heard = offered;
	follow(v, heard);
	M.entry = offered;
	M.view = sent(p, view, early)
}

inline commit(p) {
	role[v] == Elected && M.entry == M.term && (SOLE || sent(p, entry, EARLY_ACK) == M.term) ->
	role[v] = Committed
}

/* The answer to a heartbeat always passes. */
inline confirm(p) {
	leads(v) && backed && memory[p].term <= M.term ->
	if
	:: !SOLE -> follow(p, M.term)
	:: else
	fi;
	Unseen = !(BUSY_GRANT && writing(v) && writing(p));
	assert(Unseen);
	grant()
}

proctype voter(byte v, a, b) {
	do
	:: d_step { copy(F, M) }              /* A write takes effect. */
	:: d_step { copy(M, F); role[v] = 0 } /* A crash. */
	:: d_step { M.term < TERMS -> M.term++; M.vote = v + 1; role[v] = Candidate }
	:: d_step { giveVote(a) }
	:: d_step { giveVote(b) }
	:: d_step { win(a) }
	:: d_step { win(b) }
	:: d_step { propose(1) }
	:: d_step { propose(2) }
	:: d_step { append(a) }
	:: d_step { append(b) }
	:: d_step { commit(a) }
	:: d_step { commit(b) }
	:: d_step { confirm(a) }
	:: d_step { confirm(b) }
	:: d_step { /* An answer tells of the view. */
		role[v] == Committed && backed ->
		G1 = (told == 0 || told == M.view);
		assert(G1);
		told = M.view
	}
	od
}

init {
	atomic {
		setting(SOLE); setting(BUSY_GRANT);
		setting(EARLY_REQUEST); setting(EARLY_VOTE); setting(EARLY_ENTRY); setting(EARLY_ACK); setting(EARLY_ANSWER);
		run voter(0, 1, 2);
		if
		:: !SOLE -> run voter(1, 0, 2); run voter(2, 0, 1)
		:: else
		fi
	}
}
