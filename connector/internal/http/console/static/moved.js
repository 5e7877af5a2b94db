// Follows the address of a section that has moved. A node never sees an address's anchor, so each
// page of the manual has a hidden link for each section that it once had.

function follow() {
  const link = document.getElementById(location.hash.slice(1))?.closest(".moved")?.querySelector("a");
  if (link) location.replace(link.href);
}

addEventListener("hashchange", follow);
follow();
