package console

// PrepareReading reports whether the command may read the terminal in while it works.
func PrepareReading(in any) (mayRead bool) { return IsTerminal(in) }
