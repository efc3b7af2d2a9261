using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Dashboard;

/// <summary>Authorizes reads and writes.</summary>
/// <remarks>
/// The policies are evaluated here, not through endpoint metadata, which <c>AllowAnonymous</c> on a parent group would disable.
/// </remarks>
internal sealed class AccessGuard(CoordinationDashboardOptions options, bool isDevelopment)
{
    private const string WriteHeader = "X-Coordination-Dashboard";

    private readonly RequestOrigin _origin = new(options.AllowedHosts);

    /// <summary>Whether nothing says who may view. A request from this machine proves nothing, because a proxy may be forwarding it.</summary>
    public bool IsClosed => !isDevelopment && options is { ReadPolicy: null, LoginToken: null, TrustLoopback: false };

    /// <param name="isFile">
    /// Whether a static file is requested. Static files need no login token, because the browser must first load the script that sends the
    /// token.
    /// </param>
    /// <returns>False if an authentication challenge was sent instead.</returns>
    /// <exception cref="RequestRejectedException">The viewer may not read.</exception>
    public async Task<bool> AdmitAsync(HttpContext context, bool isFile)
    {
        if (IsClosed)
            throw Forbidden("The dashboard is closed. Outside the Development environment, set its ReadPolicy, LoginToken or TrustLoopback option.");
        if (options is { ReadPolicy: null, LoginToken: null } && !RequestOrigin.IsLocal(context))
            throw Forbidden("The dashboard answers only direct requests from its own machine. To allow others, set its ReadPolicy or LoginToken option.");
        if (!_origin.HasExpectedHost(context))
            throw Forbidden("The dashboard does not accept this host name on a loopback address. Use localhost, or add the name to AllowedHosts.");
        if (!isFile && options.LoginToken is { } token)
            LoginToken.Require(context, token);
        if (options.ReadPolicy is null)
            return true;

        AuthorizationPolicy policy = await FindAsync(context, options.ReadPolicy);
        PolicyAuthorizationResult result = await EvaluateAsync(context, policy);
        if (result.Succeeded)
            return true;
        if (result.Challenged && await TryChallengeAsync(context, policy))
            return false;
        throw Forbidden("You do not have permission to view the dashboard.");
    }

    public void RequireSameOrigin(HttpRequest request)
    {
        if (_origin.IsCrossSite(request))
            throw Forbidden("The dashboard does not accept requests from other sites.");
    }

    public async Task<bool> CanWriteAsync(HttpContext context) =>
        options.WritePolicy is not null && (await EvaluateAsync(context, await FindAsync(context, options.WritePolicy))).Succeeded;

    public async Task RequireWriterAsync(HttpContext context)
    {
        RequireSameOrigin(context.Request);

        // Require a custom header as CSRF protection, because an HTML form cannot set one.
        if (!context.Request.Headers.ContainsKey(WriteHeader))
            throw Forbidden($"A write must have the {WriteHeader} header.");
        if (!await CanWriteAsync(context))
            throw Forbidden(options.WritePolicy is null ? "The dashboard is read-only." : "You do not have permission to make changes.");
    }

    private static RequestRejectedException Forbidden(string message) => new(StatusCodes.Status403Forbidden, message);

    private static async Task<AuthorizationPolicy> FindAsync(HttpContext context, string name) =>
        await context.RequestServices.GetRequiredService<IAuthorizationPolicyProvider>().GetPolicyAsync(name)
            ?? throw new InvalidOperationException(OneLine($"The dashboard uses the authorization policy '{name}', which is not defined."));

    private static async Task<PolicyAuthorizationResult> EvaluateAsync(HttpContext context, AuthorizationPolicy policy)
    {
        IPolicyEvaluator evaluator = context.RequestServices.GetRequiredService<IPolicyEvaluator>();
        return await evaluator.AuthorizeAsync(policy, await evaluator.AuthenticateAsync(policy, context), context, resource: context);
    }

    private static async Task<bool> TryChallengeAsync(HttpContext context, AuthorizationPolicy policy)
    {
        foreach (string scheme in policy.AuthenticationSchemes)
            await context.ChallengeAsync(scheme);
        if (policy.AuthenticationSchemes.Count > 0)
            return true;
        if (context.RequestServices.GetService<IAuthenticationSchemeProvider>() is not { } schemes
            || await schemes.GetDefaultChallengeSchemeAsync() is null)
        {
            return false;
        }

        await context.ChallengeAsync();
        return true;
    }
}
