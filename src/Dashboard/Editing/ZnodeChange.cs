using System.Security.Claims;
using System.Text.Json;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Coordination.Dashboard;

/// <summary>A write that a viewer requests.</summary>
/// <param name="Text">The new value, or null for a delete.</param>
/// <param name="Version">The version that the viewer saw, or null to create the znode.</param>
/// <param name="Created">The czxid that the viewer saw. It detects a recreated znode, whose version restarts at zero.</param>
/// <param name="User">The viewer's name, for the log.</param>
internal sealed record ZnodeChange(ZnodePath Path, string? Text, int? Version, string? Created, string User)
{
    private const int MaxBodyBytes = 8 * 1024 * 1024;

    /// <summary>The claims that identify a user, best first. Many OpenID Connect and JWT setups leave <c>Identity.Name</c> empty.</summary>
    private static readonly string[] NameClaims = ["preferred_username", ClaimTypes.Email, "email", "name", ClaimTypes.NameIdentifier, "sub"];

    /// <summary>The path of the configuration page on which the viewer made the change, or null.</summary>
    public ZnodePath? Page { get; init; }

    /// <summary>The configuration key to change, or null if the change applies to a whole znode.</summary>
    public string? Key { get; init; }

    /// <summary>The viewer's description of the change, which is stored in the configuration history.</summary>
    public string? Message { get; init; }

    /// <summary>
    /// The revision to roll back to, or null. In a rollback, <see cref="Created"/> holds the zxid of the configuration that the viewer saw,
    /// so that the rollback is rejected if the configuration has changed since.
    /// </summary>
    public long? Revision { get; init; }

    /// <summary>Whether the viewer agreed to roll back although the history misses some writes, or to delete a queue item that is in work.</summary>
    public bool Force { get; init; }

    /// <summary>The occurrence of a job to run again, or null.</summary>
    public DateTimeOffset? Scheduled { get; init; }

    public static async Task<ZnodeChange> ReadAsync(HttpContext context)
    {
        if (context.Request.ContentLength > MaxBodyBytes)
            throw new RequestRejectedException(StatusCodes.Status413PayloadTooLarge, "The value is too large for a znode.");
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
            limit.MaxRequestBodySize = MaxBodyBytes;

        try
        {
            using JsonDocument body = await JsonDocument.ParseAsync(context.Request.Body, cancellationToken: context.RequestAborted);
            JsonElement? Field(string name) =>
                body.RootElement.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;

            return new(
                ViewRequest.ParsePath(Field("path")?.GetString()),
                Field("text")?.GetString(),
                Field("version")?.GetInt32(),
                Field("created")?.GetString(),
                NameOf(context.User) ?? Invariant($"An anonymous user at {context.Connection.RemoteIpAddress}"))
            {
                Page = Field("page") is { } page ? ViewRequest.ParsePath(page.GetString()) : (ZnodePath?)null,
                Key = Field("key")?.GetString(),
                Message = Field("message")?.GetString() is var message && message?.Length > ConfigurationWriter.MaxMessageLength
                    ? throw new RequestRejectedException(StatusCodes.Status400BadRequest, $"The message has more than {ConfigurationWriter.MaxMessageLength} characters.")
                    : message,
                Revision = Field("revision")?.GetInt64(),
                Force = Field("force")?.GetBoolean() ?? false,
                Scheduled = Field("scheduled")?.GetDateTimeOffset(),
            };
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            throw new RequestRejectedException(StatusCodes.Status400BadRequest, "The request is not valid JSON, or its text is not valid Unicode.", e);
        }
    }

    private static string? NameOf(ClaimsPrincipal user) => user.Identities.Select(static identity => identity.Name)
        .Concat(NameClaims.Select(type => user.FindFirst(type)?.Value))
        .FirstOrDefault(static name => !string.IsNullOrWhiteSpace(name));
}
