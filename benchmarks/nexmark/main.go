// Nexmark checks Wasmill's built-in plugins with the queries of the Nexmark benchmark. See README.md.
package main

func main() {}
