package main

func Example() {
	main()
	// Output:
	// a has 300: map[a:100 b:100 c:100]
	// b has 300: map[a:100 b:100 c:100]
	// c has 300: map[a:100 b:100 c:100]
	// d joins
	// d has 300: map[a:100 b:100 c:100]
}
