package main

import _ "example.org/dependency" // imports the original
