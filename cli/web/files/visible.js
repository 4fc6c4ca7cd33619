// Shows names, texts and sizes. This module does not depend on the web interface: the page for
// links (cli/page) also uses it.

// sizes returns a function that formats a number of bytes in a language.
export function sizes(lang, units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB']) {
  const digits = [0, 1].map(n => new Intl.NumberFormat(lang, { minimumFractionDigits: n, maximumFractionDigits: n })) // creating a formatter is slow
  return bytes => {
    let i = 0
    while (bytes >= 1000 && i < units.length - 1) { bytes /= 1000; i++ }
    return digits[i && bytes < 100 ? 1 : 0].format(bytes) + ' ' + units[i]
  }
}

// visible escapes invisible characters in a name, such as control characters, fillers and
// direction marks. Joiners and variation selectors inside emoji stay.
export function visible(name) {
  return name.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Co}\p{Cs}\p{Default_Ignorable_Code_Point}]/gu, (c, at) =>
    c === '\u200d' && before.test(name.slice(0, at)) && after.test(name.slice(at + 1)) ||
    (c === '\ufe0e' || c === '\ufe0f') && selected.test(name.slice(0, at)) ? c : '\\u{' + c.codePointAt(0).toString(16) + '}')
}
// Chromium 156 does not match the equivalent class
// [\p{Extended_Pictographic}\p{EMod}\ufe0f].
const before = /(?:\p{Extended_Pictographic}|\p{EMod}|\ufe0f)$/u
const selected = /(?:\p{Extended_Pictographic}|\p{EMod}|[0-9#*])$/u
const after = /^\p{Extended_Pictographic}/u

// among returns a visible name for use within a line. It isolates right-to-left names, so
// that they don't reorder the text next to them.
export function among(name) {
  const text = visible(name)
  return /[\p{Script=Hebrew}\p{Script=Arabic}\p{Script=Syriac}\p{Script=Thaana}\p{Script=Nko}\p{Script=Adlam}]/u.test(text) ? '\u2068' + text + '\u2069' : text
}

/** @type {(text: string) => string} withoutIsolation removes the marks that among has added. */
export const withoutIsolation = text => text.replace(/[\u2068\u2069]/g, '')

// visibleText is like visible, but for a text with several lines. It also keeps the joiners
// between letters that Persian and Indic words need. Safari before 16.4 has no lookbehind.
export const visibleText = text => text.replace(/\r\n?/g, '\n').split(/([\n\t]|[\u200c\u200d](?=\p{L}))/u)
  .map((part, i, all) => i % 2 && (part < ' ' || /[\p{L}\p{M}]$/u.test(all[i - 1])) ? part : visible(part)).join('')
