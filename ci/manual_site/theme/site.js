// Searches the index that MkDocs writes. MkDocs' own script passes the query to lunr's query language, in which `--status` and
// `role:master` are syntax errors; here a query is plain text.
/* eslint-env browser */
/* global lunr */
"use strict";

const RESULTS_MAX = 20;
const EXCERPT_BEFORE = 80;
const EXCERPT_AFTER = 160;

const query = document.getElementById("site-query");
const results = document.getElementById("site-results");
let loading = null;

// Returns the sections of all pages by location, and their index.
async function load() {
  const { docs } = await (await fetch("search/search_index.json")).json();
  const titles = new Map(docs.map((doc) => [doc.location, doc.title]));
  const sections = docs.filter((doc) => doc.location.includes("#")).map((doc) => {
    const page = titles.get(doc.location.split("#")[0]);
    const title = page === doc.title ? page : `${page}: ${doc.title}`;
    return { location: doc.location, title, text: doc.text.replace(/\s+/g, " ") };
  });
  lunr.tokenizer.separator = /[^\p{L}\p{N}]+/u;
  const index = lunr(function () {
    this.ref("location");
    this.field("title", { boost: 3 });
    this.field("text");
    sections.forEach((section) => this.add(section));
  });
  return { index, sections: new Map(sections.map((section) => [section.location, section])) };
}

// Resolves to null if the index cannot be fetched.
function loadOnce() {
  loading = loading || load().catch(() => null);
  return loading;
}

// Returns the sections that contain the exact phrase, then those that contain some of its words, each group by relevance.
function search({ index, sections }, phrase) {
  const ranked = index.query((terms) => terms.term(lunr.tokenizer(phrase))).map((hit) => sections.get(hit.ref));
  const hasPhrase = (section) => `${section.title} ${section.text}`.toLowerCase().includes(phrase);
  return [...new Set([...ranked.filter(hasPhrase), ...[...sections.values()].filter(hasPhrase), ...ranked])];
}

function element(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

function excerpt(text, phrase) {
  const at = text.toLowerCase().indexOf(phrase);
  if (at < 0) return element("p", text.slice(0, EXCERPT_BEFORE + EXCERPT_AFTER), " …");
  const end = at + phrase.length;
  return element("p", at > EXCERPT_BEFORE ? "… " : "", text.slice(Math.max(0, at - EXCERPT_BEFORE), at),
    element("mark", text.slice(at, end)), text.slice(end, end + EXCERPT_AFTER), " …");
}

async function showResults() {
  const manual = await loadOnce();
  const phrase = query.value.trim().toLowerCase().replace(/\s+/g, " ");
  results.hidden = !phrase;
  if (!phrase) return;
  const found = manual ? search(manual, phrase).slice(0, RESULTS_MAX) : [];
  const title = !manual ? "The search index could not be loaded: search needs a web server" : found.length ? "Results" : "No results";
  results.replaceChildren(element("h1", title), ...found.flatMap((section) => [
    Object.assign(element("a", section.title), { href: section.location }), excerpt(section.text, phrase)]));
  window.scrollTo(0, 0);
}

query.addEventListener("focus", loadOnce);
query.addEventListener("input", showResults);
// A link into the current page loads nothing, so the results must give way to the page.
document.addEventListener("click", (event) => {
  if (event.target.closest("a")) results.hidden = true;
});

const pages = document.getElementById("site-pages");
const current = pages.querySelector("[aria-current]");
if (current) pages.scrollTop = current.offsetTop - pages.clientHeight / 3;
