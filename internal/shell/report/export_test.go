package report

const NotForUsAdvice = notForUsAdvice
