using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace Coordination.Dashboard;

/// <summary>
/// The secret that authorizes a viewer when a loopback address cannot be trusted, because a proxy may be forwarding the request.
/// </summary>
/// <remarks>
/// The login link carries the token in its URL fragment, which never appears in access logs, and the page then sends it in a header. A
/// cookie is not used, because the browser would also send it to every other port of the same host.
/// </remarks>
internal static class LoginToken
{
    private const string Header = "X-Coordination-Token";

    /// <exception cref="RequestRejectedException">The request does not have the token.</exception>
    public static void Require(HttpContext context, string token)
    {
        string sent = context.Request.Headers[Header].ToString();
        if (CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(sent), Encoding.UTF8.GetBytes(token)))
            return;

        context.Response.Headers.WWWAuthenticate = "CoordinationToken";
        throw new RequestRejectedException(StatusCodes.Status401Unauthorized, sent.Length == 0
            ? "The dashboard requires a login token: the application's LoginToken option, or the link that the tool or Aspire shows."
            : "The login token is not valid. The tool and Aspire make a new one at each start.");
    }
}
