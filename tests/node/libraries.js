/** Libraries that applications use in their handlers, for tests in other folders. */

module.exports = { axios: require("axios"), pg: require("pg") };
