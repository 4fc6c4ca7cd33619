// The language of the page: the browser's first language for which cli/language has a file,
// otherwise English.

import { filler, textsOf } from '../../../web/files/format.js'
import { sizes } from '../../../web/files/visible.js'
import sections from './sections.js'

export const lang = navigator.languages.map(tag => tag.split('-')[0].toLowerCase()).find(tag => tag in sections) ?? 'en'

/** The texts are t. Each is a string, or a function that returns one. */
export const t = textsOf(sections[lang].linkPage, filler(lang))
export const folderWords = textsOf(sections[lang].folderView, filler(lang))

export const size = sizes(lang, t.units)

export function span (seconds) {
  if (seconds < 90) return t.seconds(Math.max(1, Math.round(seconds)))
  if (seconds < 5400) return t.minutes(Math.round(seconds / 60))
  return t.hours(Math.round(seconds / 3600))
}
