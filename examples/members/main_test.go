package main

func Example() {
	main()
	// Output:
	// member a (follower)
	// join b (follower), members: 2
	// join c (follower), members: 3
	// update b (leader), members: 3
	// leave c (follower), members: 2
}
