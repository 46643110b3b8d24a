/*
 * The rules of leases and settling within one epoch. ./check has spin search all states for a violation of:
 *
 *   G1  Two views with one number are equal.
 *   G2  At no instant do two members hold the key.
 *   G3  Each new holder has a higher token than all earlier holders.
 *   G4  A member does not hold the key in a view that has it on standby.
 *
 * Bounds. There are two members, one key and three voters. Member 0 owns the key in view 1. Each later view has one
 * member or both, and either of its members as the owner. Time and the number of renewals have no bound.
 *
 *                                            check    check full adds
 *   VIEWS    views, with the first           2   3    3   2   2
 *   L        ticks in a lease                2   1    2   2   1
 *   STANDBY  see below                       1   0    0   0   0
 *   TERMS    coordinators                    2   2    2   3   2
 *   FLIGHTS  renewals on their way at once   1   1    1   1   2
 *
 * Abstractions:
 * - Raft is assumed, and not checked. An election, a ReadIndex, and committing and applying an entry are one step
 *   each. A new coordinator has all committed entries. So G1 can fail only if a voter forgets its term.
 * - A deposed coordinator runs on for ever. A crash or a pause is a process that takes no steps. There is no failure
 *   detector: any view may come at any time.
 * - Time is true time in whole ticks. Members' clocks are always DRIFT % slow, and coordinators' clocks as much fast.
 *   Ticks are coarse: they tell 1 % from 30 %, but do not check the factors 0.99 and 1.01.
 * - A renewal or its grant may be lost or late, and may overtake another if FLIGHTS is 2. It is never duplicated. It
 *   counts as lost once the member would get no lease from it.
 * - A member learns any committed view at any time, or never. It may skip views, and it never goes back.
 * - News that frees the key has no delay, which is the worst case. All members know at once what any coordinator has
 *   settled, also a deposed one. All coordinators know at once that a member has given up its lease to leave.
 * - A cancelled job holds the key until it returns or its lease runs out, even if the member drops that lease.
 *   It may drain for any time, and its member renews the lease meanwhile.
 * - With one key, acked and settled are those of that key: a Settlement that does not name the key counts for it.
 * - With STANDBY, member 0 goes on and off standby at any time, and a view may have it on standby at any time.
 *
 * Left out: founding and other epochs, changes of the voter set or of L, raised tokens, and all liveness.
 * write.pml has the stored state.
 */

/*
 * TERMS (2 or 3) and FLIGHTS are macros. These settings come from the environment, so that one compiled verifier
 * serves many searches. Unset means 0. VIEWS is 3 at most.
 */
hidden byte VIEWS, L, DRIFT, STANDBY;
hidden byte NO_SETTLING, NO_OLD_LEASES, NO_MARK, NO_READ_INDEX, EMPTY_SEAT; /* breaks */
hidden byte NO_DRAIN, NO_DRAIN_LEASE, NO_STANDBY, DEPOSED_SETTLES, NO_STANDBY_DRAIN, OLD_RULES;
hidden byte HANDOVER, FAILOVER, LONG_DRAIN;                                 /* witnesses */

#define setting(x) c_code { x = getenv(#x) ? atoi(getenv(#x)) : 0; }

/* True ticks, to the nearest one: 0.99 L on the slowest clock, and 1.01 L on the fastest. */
#define ticks(count, speed) ((2 * L * (count) + (speed)) / (2 * (speed)))
#define MEMBER_TICKS      ticks(99, 100 - DRIFT)
#define COORDINATOR_TICKS ticks(101, 100 + DRIFT)

#define raise(x, to) x = ((x) < (to) -> (to) : (x))
#define lower(x, to) x = ((x) > (to) -> (to) : (x))
#define countDown(x) x = ((x) > 0 -> (x) - 1 : 0)

/* Raft's state. A view is a byte: a bit for each member, the winner of the hash, and whether member 0 is on standby. */

#define NOBODY 2
#define makeView(has0, has1, owner) ((has0) + 2 * (has1) + 4 * (owner))
#define has(v, m) (((v) >> (m)) & 1)
#define ON_STANDBY 8
#define owner(v)  (((v) & ON_STANDBY) && !NO_STANDBY -> 1 : ((v) >> 2) & 1)

byte view[4] = makeView(1, 1, 0); /* by number, from 1 */
byte committed = 1; /* the number of the last view */
byte mark;          /* Wait: the last view that removed a failed member, or 0 */
byte term;          /* the last term, from 0. Coordinator c leads term c */
byte voted[3];      /* the highest term that each voter remembers */

#define majority(c) ((voted[0] <= c) + (voted[1] <= c) + (voted[2] <= c) >= 2)

typedef Coordinator {
	byte newest;   /* 0 before its election */
	byte blind;    /* ticks for which it settles nothing */
	byte lease[2]; /* ticks for which each member's lease may still run */
	byte acked[2]  /* 0 without such a lease */
}

typedef Member {
	byte newest = 1;
	byte acked = 1; /* below newest while a cancelled job has not returned */
	byte since;     /* it knows all views from this one to newest, and owns the key in them; or 0 */
	byte lease;     /* ticks left */
	byte job;       /* ticks for which a cancelled job counts as a holder */
	bool cancelled; /* a cancelled job has not returned */
	bool standby;
	bool leaving
}

/* A renewal, from its sending until its answer arrives. */
mtype = { Sent, Confirmed, Granted }
typedef Renewal {
	mtype stage; /* 0: none */
	byte from;
	byte worth;  /* stands for Sent: the ticks of lease that its grant would give now */
	byte acked;
	byte knows;  /* the newest view of the member */
	byte at      /* the coordinator that has confirmed it */
}

Coordinator coordinators[TERMS];
Member members[2];
Renewal renewals[FLIGHTS];
byte settled; /* the highest that any coordinator could have answered */

#define C coordinators[c]
#define M members[m]
#define R renewals[r]

hidden byte i, j, least, held; /* scratch within one step */

/* Settling and holding. */

/* settle leaves the settled number of coordinator c in least. */
inline settle(c) {
	least = coordinators[c].newest;
	for (j : 0 .. 1) {
		if
		:: coordinators[c].lease[j] > 0 -> lower(least, coordinators[c].acked[j])
		:: else
		fi
	}
	least = (coordinators[c].blind > 0 -> 0 : least);
	least = (NO_SETTLING -> coordinators[c].newest : least);
	raise(settled, least)
}

#define holds(m) (members[m].lease > 0 && !members[m].standby && members[m].since > 0 && members[m].since <= settled)
#define acts(m)  (holds(m) || members[m].job > 0)
#define token(m) (holds(m) -> members[m].newest : members[m].acked)

/* The guarantees. Each has a variable, so that a violation prints its name. */

hidden byte G1, G2, G3, G4, Unseen;
byte holder = NOBODY; /* the last one */
byte highest;         /* of all holders' tokens */
byte heldIn;          /* the last term in which the key was held; only for FAILOVER */

/* The witnesses: the key leaves a member that still has a lease, or, in a later term, one that is expelled and does not know. */
#define handover (members[holder].lease > 0)
#define failover (heldIn < term && members[holder].newest == 1 && !has(view[committed], holder))

/* tidy is no rule of the protocol. It shrinks the search by resetting values that can no longer hold the key back. */
inline tidy() {
	for (j : 0 .. 1) {
		members[j].since = (members[j].since > 0 && members[j].since <= settled -> 1 : members[j].since);
		for (i : 0 .. term) {
			if /* A coordinator that makes no more views counts a lease only to settle its last one. */
			:: (coordinators[i].newest == VIEWS || i < term && !EMPTY_SEAT) &&
			   (coordinators[i].acked[j] == coordinators[i].newest || settled >= coordinators[i].newest) ->
				coordinators[i].lease[j] = 0; coordinators[i].acked[j] = 0
			:: else
			fi
		}
	}
}

/* observe ends each step that can change who holds the key. */
inline observe() {
	for (i : 0 .. term) { settle(i) }
	G2 = !(acts(0) && acts(1));
	assert(G2);
	G4 = !(holds(0) && (view[members[0].newest] & ON_STANDBY) && !OLD_RULES);
	assert(G4);
	i = (acts(0) -> 0 : (acts(1) -> 1 : NOBODY));
	if
	:: i != NOBODY ->
		G3 = (i == holder || token(i) > highest);
		assert(G3);
		Unseen = !(holder == 1 - i && (HANDOVER && handover || FAILOVER && failover));
		assert(Unseen);
		heldIn = (FAILOVER -> term : 0);
		holder = i;
		raise(highest, token(i))
	:: else
	fi;
	tidy();
	skip /* A d_step cannot end with a loop. */
}

/* The member. */

inline forget(r) {
	renewals[r].stage = 0; renewals[r].from = 0; renewals[r].worth = 0; renewals[r].acked = 0; renewals[r].knows = 0; renewals[r].at = 0
}

/* dropLease also voids the grants for all renewals that member m has sent so far. */
inline dropLease() {
	M.lease = 0;
	for (i : 0 .. FLIGHTS - 1) {
		if
		:: renewals[i].from == m -> forget(i)
		:: else
		fi
	}
}

/* learn makes view n the newest of member m. A job that loses the key is cancelled, and keeps acked back. */
inline learn(n) {
	M.newest < n && n <= committed ->
	held = holds(m);
	if
	:: owner(view[n] & (OLD_RULES && m == 0 -> ON_STANDBY - 1 : 255)) != m -> /* an older voter has passed the view on */ M.since = 0
	:: else -> M.since = (M.since > 0 && n == M.newest + 1 -> M.since : n)
	fi;
	if
	:: held && !holds(m) -> M.job = M.lease; M.cancelled = true
	:: else -> M.acked = (M.cancelled -> M.acked : n)
	fi;
	if
	:: has(view[M.newest], m) && !has(view[n], m) -> dropLease()
	:: else
	fi;
	M.newest = n;
	observe()
}

proctype member(byte m) {
	do
	:: d_step { learn(2) }
	:: d_step { learn(3) }
	:: d_step { /* The cancelled job returns. */
		M.cancelled -> M.acked = M.newest; M.job = 0; M.cancelled = false
	}
	:: d_step { /* SetStandby. It cancels the job before any view says so. */
		STANDBY && m == 0 && !M.leaving ->
		if
		:: holds(m) -> M.job = M.lease; M.cancelled = !NO_STANDBY_DRAIN
		:: else
		fi;
		M.standby = !M.standby;
		observe()
	}
	:: d_step { /* The member leaves, after its jobs have returned. */
		!M.cancelled && !M.leaving ->
		dropLease();
		M.leaving = true; M.since = 0; M.newest = VIEWS; M.acked = VIEWS; /* It learns no more. */
		for (i : 0 .. term) { coordinators[i].lease[m] = 0; coordinators[i].acked[m] = 0 }
		observe()
	}
	od
}

/* The way of a renewal from member m to a coordinator and back. */

inline send(m) {
	R.stage == 0 && !M.leaving ->
	R.stage = Sent; R.from = m; R.worth = MEMBER_TICKS;
	R.acked = (NO_DRAIN -> M.newest : M.acked);
	R.knows = (NO_DRAIN_LEASE -> M.acked : M.newest)
}

/* The ReadIndex begins and ends at the arrival. The coordinator may answer much later, when it is deposed. */
inline arrive(c, m) {
	R.stage == Sent && c <= term ->
	if
	:: C.lease[m] > 0 -> raise(C.acked[m], R.acked)
	:: else
	fi;
	if
	:: (majority(c) || NO_READ_INDEX) && R.knows >= C.newest -> R.stage = Confirmed; R.at = c
	:: else -> forget(r)
	fi;
	observe()
}

inline answer(c, m) {
	R.stage == Confirmed ->
	if
	:: has(view[C.newest], m) && R.knows == C.newest ->
		Unseen = !(LONG_DRAIN && M.job > 0 && R.acked < C.newest);
		assert(Unseen);
		C.lease[m] = COORDINATOR_TICKS;
		raise(C.acked[m], R.acked);
		R.stage = Granted; R.acked = 0; R.knows = 0; R.at = 0
	:: else -> forget(r)
	fi;
	observe()
}

inline take(m) {
	R.stage == Granted ->
	if
	:: has(view[M.newest], m) ->
		raise(M.lease, R.worth);
		M.job = (M.job > 0 && M.job < M.lease -> M.lease : M.job)
	:: else
	fi;
	forget(r);
	observe()
}

proctype renewal(byte r) {
	do
	:: d_step { send(0) }
	:: d_step { send(1) }
	:: d_step { arrive(0, R.from) }
	:: d_step { arrive(1, R.from) }
#if TERMS > 2
	:: d_step { arrive(2, R.from) }
#endif
	:: d_step { answer(R.at, R.from) }
	:: d_step { take(R.from) }
	:: d_step { R.stage != 0 -> forget(r) } /* Lost. */
	od
}

/* The coordinator. */

#define leads(c)    (c <= term && majority(c))
#define fails(v, m) (has(view[C.newest], m) && !has(v, m) && !members[m].leaving)

inline commit(v) {
	leads(c) && C.newest < VIEWS && (STANDBY || v < ON_STANDBY) ->
	G1 = (C.newest == committed || view[C.newest + 1] == v);
	assert(G1);
	mark = (fails(v, 0) || fails(v, 1) -> C.newest + 1 : mark);
	C.newest++;
	view[C.newest] = v;
	raise(committed, C.newest);
	observe()
}

proctype coordinator(byte c) {
	do
	:: d_step { /* Two voters elect it. Nobody tells the coordinator before it. */
		c == term + 1 ->
		term = c; voted[c % 3] = c; voted[(c + 1) % 3] = c;
		C.newest = committed;
		if
		:: NO_OLD_LEASES
		:: else ->
			for (i : 0 .. 1) { C.lease[i] = (has(view[committed], i) && !members[i].leaving -> COORDINATOR_TICKS : 0) }
			C.blind = (mark > 0 && !NO_MARK -> COORDINATOR_TICKS : 0)
		fi;
		observe()
	}
	:: d_step { commit(makeView(1, 1, 0)) }
	:: d_step { commit(makeView(1, 1, 1)) }
	:: d_step { commit(makeView(1, 0, 0)) }
	:: d_step { commit(makeView(0, 1, 1)) }
	:: d_step { commit((makeView(1, 1, 0) + ON_STANDBY)) }
	:: d_step { /* An entry clears the mark. */
		leads(c) && mark > 0 -> settle(c); mark = (least >= mark -> 0 : mark)
	}
	od
}

/* Time. */

inline tick() {
	for (i : 0 .. 1) { countDown(members[i].lease); countDown(members[i].job) }
	for (i : 0 .. FLIGHTS - 1) {
		if
		:: renewals[i].worth > 1 -> renewals[i].worth--
		:: else -> forget(i)
		fi
	}
	for (i : 0 .. term) {
		countDown(coordinators[i].blind);
		for (j : 0 .. 1) {
			if /* A member's lease ends only with a ReadIndex, because a later coordinator may renew it for a drain. */
			:: coordinators[i].lease[j] == 1 && has(view[coordinators[i].newest], j) && !majority(i) && !DEPOSED_SETTLES
			:: else -> countDown(coordinators[i].lease[j])
			fi;
			coordinators[i].acked[j] = (coordinators[i].lease[j] > 0 -> coordinators[i].acked[j] : 0)
		}
	}
	observe()
}

init {
	byte n;
	atomic {
		setting(VIEWS); setting(L); setting(DRIFT); setting(HANDOVER); setting(FAILOVER);
		setting(NO_SETTLING); setting(NO_OLD_LEASES); setting(NO_MARK); setting(NO_READ_INDEX); setting(EMPTY_SEAT);
		setting(STANDBY); setting(NO_STANDBY); setting(NO_STANDBY_DRAIN); setting(OLD_RULES);
		setting(LONG_DRAIN); setting(NO_DRAIN); setting(NO_DRAIN_LEASE); setting(DEPOSED_SETTLES);
		coordinators[0].newest = 1;
		members[0].since = 1;
		for (n : 0 .. TERMS - 1) { run coordinator(n) }
		for (n : 0 .. 1) { run member(n) }
		for (n : 0 .. FLIGHTS - 1) { run renewal(n) }
	}
	do
	:: d_step { tick() }
	:: d_step { EMPTY_SEAT && voted[2] > 0 -> voted[2] = 0 } /* A voter returns without its state, and remains a voter. */
	od
}
