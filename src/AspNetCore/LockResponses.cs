using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Metadata;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.ApiExplorer;
using Microsoft.AspNetCore.Mvc.ModelBinding;

namespace Coordination.AspNetCore;

/// <summary>
/// Describes the responses of locked endpoints for OpenAPI. An action gets them after MVC has described it, because a declared response
/// would replace those that MVC infers from its return type and conventions.
/// </summary>
internal sealed class LockResponses(IModelMetadataProvider? models = null) : IApiDescriptionProvider
{
    private const string MediaType = "application/problem+json";

    private static readonly int[] Statuses = [StatusCodes.Status409Conflict, StatusCodes.Status503ServiceUnavailable];

    public int Order => 0;

    /// <summary>Adds the responses to the metadata of a minimal API, after its conventions have run.</summary>
    public static void AddTo(IList<object> metadata)
    {
        int[] declared =
        [
            .. metadata.OfType<IProducesResponseTypeMetadata>().Select(static response => response.StatusCode),
            .. metadata.OfType<IApiResponseMetadataProvider>().Select(static response => response.StatusCode),
        ];

        // ASP.NET Core assumes 200 only for an endpoint that declares no response.
        if (declared.Length == 0)
            metadata.Add(new ProducesResponseTypeMetadata(StatusCodes.Status200OK, typeof(void)));
        foreach (int status in Statuses.Except(declared))
            metadata.Add(new ProducesResponseTypeMetadata(status, typeof(ProblemDetails), [MediaType]));
    }

    public void OnProvidersExecuting(ApiDescriptionProviderContext context)
    {
        // The responses are added after every provider has described its actions.
    }

    public void OnProvidersExecuted(ApiDescriptionProviderContext context)
    {
        foreach (ApiDescription action in context.Results)
        {
            if (action.ActionDescriptor.EndpointMetadata.OfType<RequireLockAttribute>().Any())
                AddToAction(action.SupportedResponseTypes);
        }
    }

    private void AddToAction(IList<ApiResponseType> responses)
    {
        if (responses.Count == 0)
            responses.Add(new() { StatusCode = StatusCodes.Status200OK });
        foreach (int status in Statuses.Except([.. responses.Select(static response => response.StatusCode)]))
        {
            responses.Add(new()
            {
                StatusCode = status,
                Type = typeof(ProblemDetails),
                ModelMetadata = models?.GetMetadataForType(typeof(ProblemDetails)),
                ApiResponseFormats = [new() { MediaType = MediaType }],
            });
        }
    }
}
