package main

func Example() {
	main()
	// Output:
	// db-1 joins as db
	// web-1 joins as web
	// web-2 joins as web
	// db-1 deploys v2
	// web-1 deploys v2
	// web-2 deploys v2
	// web-1 answers v2
	// web-2 answers v2
}
