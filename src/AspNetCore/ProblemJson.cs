using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using HttpJsonOptions = Microsoft.AspNetCore.Http.Json.JsonOptions;
using MvcJsonOptions = Microsoft.AspNetCore.Mvc.JsonOptions;

namespace Coordination.AspNetCore;

/// <summary>
/// Lets an application without JSON reflection, such as a Native AOT one, write problem details and describe them for OpenAPI.
/// <c>AddProblemDetails()</c> would also change the application's other error responses.
/// </summary>
internal sealed partial class ProblemJson : IPostConfigureOptions<HttpJsonOptions>, IPostConfigureOptions<MvcJsonOptions>
{
    public static void Register(IServiceCollection services)
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IPostConfigureOptions<HttpJsonOptions>, ProblemJson>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IPostConfigureOptions<MvcJsonOptions>, ProblemJson>());
    }

    public void PostConfigure(string? name, HttpJsonOptions options) => AddTo(options.SerializerOptions);

    public void PostConfigure(string? name, MvcJsonOptions options) => AddTo(options.JsonSerializerOptions);

    private static void AddTo(JsonSerializerOptions options)
    {
        bool usesReflection = options.TypeInfoResolver is null or DefaultJsonTypeInfoResolver;
        if (usesReflection || options.IsReadOnly)
            return;

        // The application's own resolvers take precedence.
        options.TypeInfoResolver = JsonTypeInfoResolver.Combine(options.TypeInfoResolver, Metadata.Default);
    }

    // Without the derived type, the application's validation problems would be written without their errors.
    [JsonSerializable(typeof(ProblemDetails))]
    [JsonSerializable(typeof(HttpValidationProblemDetails))]
    private sealed partial class Metadata : JsonSerializerContext;
}
