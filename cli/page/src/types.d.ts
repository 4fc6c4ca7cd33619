// Types for npm run check. The page itself is plain JavaScript.

/** The options of the functions that talk with a peer. Each function uses those that it names. */
interface CallOptions {
  signal?: AbortSignal
  /** The name that this browser gives itself. */
  alias?: string
  /** The ID of a directory's times. */
  attrs?: string
  /** The number of bytes that need no download. */
  have?: number
  /** Nothing is downloaded until the user chooses. */
  browsing?: boolean
  /** The part of an offer that was saved. */
  picked?: { count: number, size: number }
  /** The files of an offer that were saved. */
  tally?: { files: number, of: number }
  /** Is called if the receiver has saved only some of the files. */
  onPart?: (files: number) => void
  onNoSpace?: () => void
  /** A text to send. */
  text?: string
  onPrepare?: (bytes: number) => void
  onProgress?: (bytes: number) => void
  onRead?: (bytes: number) => void
  onState?: (state: string) => void
}

interface Navigator {
  /** Only in Safari: the page was opened from the home screen. */
  standalone: boolean | undefined
}

/** Only src/ui/sections.js uses Node.js, during the build. */
declare module 'node:fs'
