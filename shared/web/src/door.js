// Logs in with the token of the address, which browsers never send: http://host/#token=…

const token = /^#token=([\w.-]+)$/.exec(location.hash)?.[1];
const form = document.querySelector("form");
const field = form?.querySelector("input");
if (token && form && field) {
    // A token with points only opens pages, and is not needed any more. Others also open controls: their page takes
    // them from the address.
    if (token.includes(".")) history.replaceState(null, "", location.pathname + location.search);
    form.action = location.href;
    field.value = token;
    form.submit();
}
