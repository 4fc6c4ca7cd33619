package lab

import "syscall"

// Windows has no such signals. It supports only SIGKILL, so sending these returns an error.
const SigHalt, SigGoOn = syscall.SIGINT, syscall.SIGINT
