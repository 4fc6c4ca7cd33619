// Reads files from the clipboard. The page for links (cli/page) also uses this module.

/**
 * takePastedFiles returns the files that the user means to paste, and keeps their names out of the focused field.
 * @param {ClipboardEvent} event
 * @returns {File[]}
 */
export function takePastedFiles(event) {
  const { files, types } = event.clipboardData
  const isRichText = types.includes('text/html') && types.includes('text/plain') // office programs add a picture of the text
  if (!files.length || isRichText) return []
  event.preventDefault()
  return [...files]
}
