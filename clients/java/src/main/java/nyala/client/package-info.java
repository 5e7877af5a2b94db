/**
 * A client for Nyala's tables. Start at {@link nyala.client.NyalaClient}. The manual is docs/query/java.md in Nyala's repository.
 *
 * <p>A failed request throws a {@link nyala.client.NyalaException}, and an invalid option an {@link IllegalArgumentException}.
 */
package nyala.client;
