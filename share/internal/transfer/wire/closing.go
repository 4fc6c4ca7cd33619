package wire

import "time"

// A peer closes for a moment if its command ends and another one takes over. A request that fails then was not answered, so
// searches and downloads ask again.

// TakeoverPause is how long to wait for a peer that has hung up.
const TakeoverPause = time.Second
