// The language of the web interface: the one that the user has chosen, otherwise the browser's first
// language for which cli/language has a file, otherwise English.

import { filler, textsOf } from './format.js'

const given = document.documentElement.dataset // by the server
const primary = tag => tag.split('-')[0].toLowerCase()

// languages has the name of each language in that language, by its tag.
export const languages = JSON.parse(given.languages)
export const lang = [given.language ?? '', ...navigator.languages].map(primary).find(tag => tag in languages) ?? 'en'

// locale is the tag for dates and times: the language with the browser's region, such as en-GB.
export const locale = navigator.languages.find(tag => primary(tag) === lang) ?? lang

const file = await (await fetch(`/ui/${lang}.json`)).json()

// For words.js: the texts of errors and findings by their keys, and the function that fills them.
export const { messages } = file
export const fill = filler(lang)

// t contains the texts. Each is a string, a function that returns one, or a table of strings.
export const t = textsOf(file.web, fill)
export const folderWords = textsOf(file.folderView, fill)

// put sets the text of an element. {} in the text marks the position of the element's only
// child.
export function put(element, text) {
  const child = element.firstElementChild
  const [before, after] = text.split('{}')
  element.replaceChildren(before, ...child ? [child, after ?? ''] : [])
}

/** @type {(selector: string) => NodeListOf<HTMLElement>} */
const findAll = selector => document.querySelectorAll(selector)

// Elements in the HTML files name their texts in attributes: data-text for the content,
// data-label for screen readers, and data-example for the placeholder of a field.
document.documentElement.lang = lang
for (const element of findAll('[data-text]')) put(element, t[element.dataset.text])
for (const element of findAll('[data-label]')) element.setAttribute('aria-label', t[element.dataset.label])
for (const element of findAll('[data-example]')) element.setAttribute('placeholder', t[element.dataset.example])
